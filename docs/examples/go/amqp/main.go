// amqp publish | work: a work queue over AMQP that survives a broker restart.
package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

var publisherID = rand.Text() // New for each run, because the numbers start at 1 again.
var next = 1                  // The first job without a confirm.

func publish(channel *amqp.Channel) error {
	returned := channel.NotifyReturn(make(chan amqp.Return, 1)) // A return arrives before its confirm.
	if err := channel.Confirm(false); err != nil {
		return err
	}
	for ; next <= 20; next++ {
		confirm, err := channel.PublishWithDeferredConfirm("amq.topic", "jobs.new", true, false, amqp.Publishing{
			Headers:      amqp.Table{"x-publisher-id": publisherID, "x-publisher-seq": next},
			DeliveryMode: amqp.Persistent,
			Body:         fmt.Appendf(nil, "job %d", next),
		})
		if err != nil {
			return err
		}
		if !confirm.Wait() || len(returned) > 0 {
			return errors.New("no queue confirmed the job")
		}
	}
	return nil
}

func work(channel *amqp.Channel) error {
	if err := channel.Qos(10, 0, false); err != nil {
		return err
	}
	messages, err := channel.Consume("work", "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for message := range messages {
		fmt.Printf("done: %s\n", message.Body) // Your work goes here, before the ack.
		if err := message.Ack(false); err != nil {
			return err
		}
	}
	return errors.New("the consumer has ended")
}

func connectAndRun() error {
	connection, err := amqp.Dial("amqp://guest:guest@127.0.0.1:5672")
	if err != nil {
		return err
	}
	defer connection.Close()
	channel, err := connection.Channel()
	if err != nil {
		return err
	}
	if _, err := channel.QueueDeclare("work", true, false, false, false, nil); err != nil {
		return err
	}
	if err := channel.QueueBind("work", "jobs.*", "amq.topic", false, nil); err != nil {
		return err
	}
	if os.Args[1] == "publish" {
		return publish(channel)
	}
	return work(channel)
}

func main() {
	for err := connectAndRun(); err != nil; err = connectAndRun() {
		log.Println("trying again:", err)
		time.Sleep(time.Second)
	}
}
