// Command etcdrecovery puts each line of its input into an etcd cluster. It
// prints "write LINE" when the put is answered, and "watch LINE" when a second
// client, which only watches, has the value. Its arguments are the time that
// one attempt may take, and the addresses of the members.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func main() {
	attempt, err := time.ParseDuration(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	writer := connect()
	go watch(connect())
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		for put(writer, lines.Text(), attempt) != nil {
			time.Sleep(10 * time.Millisecond)
		}
		fmt.Println("write", lines.Text())
	}
}

// connect asks for the most frequent pings that gRPC allows.
func connect() *clientv3.Client {
	config := clientv3.Config{Endpoints: os.Args[2:], DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: time.Second}
	client, err := clientv3.New(config)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func put(client *clientv3.Client, value string, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_, err := client.Put(ctx, "key", value)
	return err
}

func watch(client *clientv3.Client) {
	for answer := range client.Watch(context.Background(), "key", clientv3.WithRev(1)) {
		for _, event := range answer.Events {
			fmt.Println("watch", string(event.Kv.Value))
		}
	}
	log.Fatal("the watch has ended")
}
