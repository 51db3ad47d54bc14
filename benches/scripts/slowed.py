"""`slowed.py PROGRAM OPERATION PERCENT PORT`: a reference server on which one operation takes so much longer.

A proxy passes on one request at a time, so the time of a request is the proxy's time for it, which it can stretch.
"""

import re
import selectors
import socket
import sys
import time
from subprocess import PIPE, Popen

from server import ENVIRONMENT

LOOPBACK = "127.0.0.1"
CONTENT_LENGTH = re.compile(rb"\r\ncontent-length: *(\d+)", re.IGNORECASE)


def receive(connection: socket.socket, has_body: bool = True) -> bytes:
    """Read one HTTP message, or nothing if the connection ends."""
    message, length = b"", None
    while length is None or len(message) < length:
        try:
            piece = connection.recv(1 << 18)
        except ConnectionError:
            piece = b""
        if not piece:
            return b""
        message += piece
        if length is None and (end := message.find(b"\r\n\r\n")) >= 0:
            header = CONTENT_LENGTH.search(message, 0, end)
            length = end + 4 + (int(header[1]) if header and has_body else 0)
    return message


def relay(listener: socket.socket, server_port: int, operation: str, percent: float) -> None:
    """Pass on requests and responses for ever."""
    selector = selectors.DefaultSelector()
    selector.register(listener, selectors.EVENT_READ)
    target, owed_s = f"DynamoDB_20120810.{operation}\r\n".encode(), 0.0
    while True:
        for key, _ in selector.select():
            if key.data is None:
                pair = listener.accept()[0], socket.create_connection((LOOPBACK, server_port))
                selector.register(pair[0], selectors.EVENT_READ, pair)
                continue
            client, server = key.data
            begun = time.perf_counter()
            if not (request := receive(client)):
                selector.unregister(client)
                client.close()
                server.close()
                continue
            server.sendall(request)
            client.sendall(receive(server, has_body=not request.startswith(b"HEAD ")))
            if target in request:
                done = time.perf_counter()
                owed_s += (done - begun) * percent / 100
                # A sleep lasts too long, so its excess is taken from the next ones. A busy loop would be exact, but on
                # busy cores it would also slow the rest, by using up the proxy's share of them.
                if owed_s > 0:
                    time.sleep(owed_s)
                    owed_s -= time.perf_counter() - done


def main() -> None:
    """Start the server, which ends with this process."""
    program, operation, percent, port = sys.argv[1:]
    command = [program, "serve", "--port", "0", "--until-eof", "--throttle", "off"]
    command += ["--backup-ms", "0", "--restore-ms", "0"]
    with Popen(command, stdin=PIPE, stdout=PIPE, text=True, env=ENVIRONMENT) as server:
        server_port = re.findall(r"http://[\d.]+:(\d+)", next(iter(server.stdout or [])))[0]
        relay(socket.create_server((LOOPBACK, int(port))), int(server_port), operation, float(percent))


if __name__ == "__main__":
    main()
