// mqtt publish | work: a work queue over MQTT 5 that survives a broker restart.
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"net/url"
	"os"
	"time"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/paho"
)

// The connection manager reconnects by itself.
func connect(ctx context.Context, config autopaho.ClientConfig) *autopaho.ConnectionManager {
	config.ServerUrls = []*url.URL{{Scheme: "mqtt", Host: "127.0.0.1:1883"}}
	config.KeepAlive = 60
	config.SessionExpiryInterval = 3600
	config.ReconnectBackoff = autopaho.NewConstantBackoff(time.Second)
	config.OnConnectError = func(err error) { log.Println(err) }
	client, err := autopaho.NewConnection(ctx, config)
	if err == nil {
		err = client.AwaitConnection(ctx)
	}
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func publish(ctx context.Context) {
	publisherID := rand.Text() // New for each run, because the numbers start at 1 again.
	client := connect(ctx, autopaho.ClientConfig{ClientConfig: paho.ClientConfig{ClientID: publisherID}})
	defer client.Disconnect(ctx)
	for next := 1; next <= 20; {
		properties := &paho.PublishProperties{}
		properties.User.Add("x-publisher-id", publisherID).Add("x-publisher-seq", fmt.Sprint(next))
		answer, err := client.Publish(ctx, &paho.Publish{
			Topic: "jobs/new", QoS: 1, Payload: fmt.Appendf(nil, "job %d", next), Properties: properties,
		})
		if err == nil && answer.ReasonCode == 0 { // "No subscribers" is not an error to Paho.
			next++
			continue
		}
		log.Println("trying again:", answer, err)
		time.Sleep(time.Second)
	}
}

func work(ctx context.Context) {
	var config autopaho.ClientConfig
	config.ClientID = cmp.Or(os.Getenv("WORKER"), "worker-1")
	config.OnConnectionUp = func(client *autopaho.ConnectionManager, _ *paho.Connack) {
		filters := []paho.SubscribeOptions{{Topic: "$share/work/jobs/+", QoS: 1}}
		if _, err := client.Subscribe(ctx, &paho.Subscribe{Subscriptions: filters}); err != nil {
			log.Println(err)
		}
	}
	config.OnPublishReceived = append(config.OnPublishReceived, func(message paho.PublishReceived) (bool, error) {
		fmt.Printf("done: %s\n", message.Packet.Payload) // Your work goes here. Paho acks when this returns.
		return true, nil
	})
	<-connect(ctx, config).Done()
}

func main() {
	if os.Args[1] == "publish" {
		publish(context.Background())
	} else {
		work(context.Background())
	}
}
