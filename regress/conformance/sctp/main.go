// This program stands in for agnhost's SCTP where the kernel has no SCTP sockets.
// The policy suites' pods would not even start there. It exchanges INIT and
// INIT ACK (RFC 9260) on raw sockets, which is what a policy decides about.
// For all other protocols and commands it runs the real agnhost.
package main

import (
	"encoding/binary"
	"hash/crc32"
	"log"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	chunkInit    = 1
	chunkInitAck = 2
)

// packet is the common header and one chunk of either type.
type packet struct {
	SourcePort, DestinationPort uint16
	VerificationTag, Checksum   uint32
	Type, Flags                 uint8
	Length                      uint16
	InitiateTag, Window         uint32
	StreamsOut, StreamsIn       uint16
	InitialTSN                  uint32
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func network(ip net.IP) string {
	if ip.To4() != nil {
		return "ip4:132"
	}
	return "ip6:132"
}

func send(conn *net.IPConn, p packet, to *net.IPAddr) error {
	p.Length, p.Window, p.StreamsOut, p.StreamsIn = 20, 65535, 1, 1
	data := must(binary.Append(nil, binary.BigEndian, p))
	binary.LittleEndian.PutUint32(data[8:], crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
	_, err := conn.WriteToIP(data, to)
	return err
}

// receive waits for a chunk of this type at this port.
func receive(conn *net.IPConn, chunk uint8, port uint16) (packet, *net.IPAddr, error) {
	var p packet
	data := make([]byte, 1500)
	for {
		n, from, err := conn.ReadFromIP(data)
		if err != nil {
			return p, nil, err
		}
		_, err = binary.Decode(data[:n], binary.BigEndian, &p)
		if err == nil && p.Type == chunk && p.DestinationPort == port {
			return p, from, nil
		}
	}
}

func answer(conn *net.IPConn, port uint16) {
	for {
		p, from, err := receive(conn, chunkInit, port)
		if err == nil {
			err = send(conn, packet{SourcePort: port, DestinationPort: p.SourcePort,
				VerificationTag: p.InitiateTag, Type: chunkInitAck, InitiateTag: 1}, from)
		}
		if err != nil {
			log.Print(err)
		}
	}
}

// serve has a socket for each address, so that answers have the right source.
func serve(port uint16) {
	for _, address := range must(net.InterfaceAddrs()) {
		if ip := address.(*net.IPNet).IP; ip.IsGlobalUnicast() {
			go answer(must(net.ListenIP(network(ip), &net.IPAddr{IP: ip})), port)
		}
	}
	select {}
}

// connect takes the arguments of "agnhost connect".
func connect(args []string) {
	var server netip.AddrPort
	var timeout time.Duration
	for _, arg := range args {
		if value, found := strings.CutPrefix(arg, "--timeout="); found {
			timeout = must(time.ParseDuration(value))
		} else if !strings.HasPrefix(arg, "-") {
			server = must(netip.ParseAddrPort(arg))
		}
	}
	to := &net.IPAddr{IP: server.Addr().AsSlice()}
	conn := must(net.ListenIP(network(to.IP), nil))
	port := 32768 + rand.N[uint16](28000)
	err := send(conn, packet{SourcePort: port, DestinationPort: server.Port(),
		Type: chunkInit, InitiateTag: rand.Uint32() | 1}, to)
	if err != nil {
		log.Fatal(err)
	}
	time.AfterFunc(timeout, func() { log.Fatal("TIMEOUT") })
	if _, _, err := receive(conn, chunkInitAck, port); err != nil {
		log.Fatal(err)
	}
}

func main() {
	log.SetFlags(0)
	if slices.Contains(os.Args, "--protocol=sctp") && os.Args[1] == "connect" {
		connect(os.Args[2:])
		return
	}
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		port, found := strings.CutPrefix(name, "SERVE_SCTP_PORT_")
		if found && slices.Contains(os.Args, "porter") {
			serve(uint16(must(strconv.ParseUint(port, 10, 16))))
		}
	}
	log.Fatal(syscall.Exec("/agnhost.real", os.Args, os.Environ()))
}
