// nats publish | work: jobs as NATS requests. The worker's reply is the only confirmation.
package main

import (
	"fmt"
	"log"
	"os"
	"time"

	"github.com/nats-io/nats.go"
)

func publish(connection *nats.Conn) {
	for next := 1; next <= 20; {
		if _, err := connection.Request("jobs.new", fmt.Appendf(nil, "job %d", next), 2*time.Second); err != nil {
			log.Println("trying again:", err) // No worker, no broker, or no reply in time.
			time.Sleep(time.Second)
			continue
		}
		next++
	}
}

func work(connection *nats.Conn) {
	_, err := connection.QueueSubscribe("jobs.*", "work", func(message *nats.Msg) {
		fmt.Printf("done: %s\n", message.Data) // Your work goes here, before the reply.
		if err := message.Respond([]byte("done")); err != nil && message.Reply != "" {
			log.Println(err)
		}
	})
	if err != nil {
		log.Fatal(err)
	}
	select {}
}

func main() {
	// The client reconnects and subscribes again by itself; -1 keeps it from giving up.
	connection, err := nats.Connect("nats://127.0.0.1:4222", nats.MaxReconnects(-1), nats.RetryOnFailedConnect(true))
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()
	if os.Args[1] == "publish" {
		publish(connection)
	} else {
		work(connection)
	}
}
