// SPDX-License-Identifier: Apache-2.0

//go:build go1.27

// post ADDRESS BYTES URL...: sends a POST to each URL over one connection, and prints the last status.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"
)

func dial(ctx context.Context, network, target string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(target)
	return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(os.Args[1], port))
}

func main() {
	size, _ := strconv.Atoi(os.Args[2])
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{
		DialContext: dial, ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	status := 0
	for _, url := range os.Args[3:] {
		status = 0
		response, err := client.Post(url, "text/plain", bytes.NewReader(make([]byte, size)))
		if err != nil {
			continue
		}
		if _, err = io.Copy(io.Discard, response.Body); err == nil {
			status = response.StatusCode
		}
		response.Body.Close()
	}
	fmt.Println(status)
}
