"""Server and client for services.sh, by TCP and UDP in both families.

probe.py serve NAME PORT
probe.py tcp|udp ADDRESS PORT [n=COUNT] [size=BYTES] [src=ADDRESS] [sport=PORT]

The server answers "NAME CLIENT LENGTH", padded to the length of the request.
The client prints each distinct "NAME CLIENT", or why it got no answer.
"""
import socket
import sys
import threading

MARKER = b"MARKER-service."
LOSSES_MAX = 2


def answer(name, peer, request):
    client = peer[0].removeprefix("::ffff:")
    text = f"{name} {client} {len(request)} ".encode()
    return text.ljust(len(request), b".") + MARKER


def read_all(connection):
    return b"".join(iter(lambda: connection.recv(1 << 16), b""))


def serve_connection(name, connection, peer):
    with connection:
        try:
            connection.sendall(answer(name, peer, read_all(connection)))
        except OSError:
            pass


def serve_datagrams(name, port):
    """Answers from the address that was asked."""
    server = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    server.bind(("::", port))
    server.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
    while True:
        request, [(level, kind, info)], _, peer = server.recvmsg(65535, 99)
        source = (level, kind, info[:16] + bytes(4))
        try:
            server.sendmsg([answer(name, peer, request)], [source], 0, peer)
        except OSError:
            pass


def start(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def serve(name, port):
    start(serve_datagrams, name, port)
    server = socket.create_server(("::", port), family=socket.AF_INET6,
                                  dualstack_ipv6=True, backlog=256)
    while True:
        start(serve_connection, name, *server.accept())


def ask(protocol, server, source, size):
    family = socket.AF_INET6 if ":" in server[0] else socket.AF_INET
    is_udp = protocol == "udp"
    request = MARKER.ljust(size, b".")
    with socket.socket(family, socket.SOCK_DGRAM if is_udp else socket.SOCK_STREAM) as client:
        client.settimeout(4 + size / 2e5)
        try:
            client.bind(source)
            client.connect(server)
            client.sendall(request)
            if not is_udp:
                client.shutdown(socket.SHUT_WR)
            reply = client.recv(65535) if is_udp else read_all(client)
            name, seen, length = reply.decode().split(" ")[:3]
        except ConnectionRefusedError:
            return "refused"
        except TimeoutError:
            return "timeout"
        except (OSError, ValueError) as error:
            return "error-" + type(error).__name__
    if int(length) != len(request) or not reply.endswith(MARKER):
        return "damaged"
    return f"{name} {seen}"


def main(mode, target, port, *words):
    if mode == "serve":
        serve(target, int(port))
    options = {"n": 1, "size": 0, "src": "", "sport": 0}
    options.update(word.split("=") for word in words)
    source = (options["src"], int(options["sport"]))
    results = []
    while len(results) < int(options["n"]) and \
            sum(" " not in result for result in results) < LOSSES_MAX:
        results.append(ask(mode, (target, int(port)), source, int(options["size"])))
    print(*sorted(set(results)), sep="\n")


main(*sys.argv[1:])
