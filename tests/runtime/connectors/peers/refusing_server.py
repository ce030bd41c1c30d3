"""refusing_server.py HOW: prints its port, then each new message until "end". It refuses some of them.

HOW is "size" (close code 1009 above 1000 bytes), "reset" (the same, and then it resets the connection), "404" (refuses
two handshakes), or a close code with which it ends its first 6 connections as soon as data arrives. With "heartbeat",
it ignores the data of its first connection, and ends it after pongs that answer no ping.
"""

import asyncio
import http
import socket
import struct
import sys

import websockets

HOW = sys.argv[1]
seen = set()
connections = 0


class Protocol(websockets.WebSocketServerProtocol):
    async def process_request(self, path, headers):
        global connections
        connections += 1
        return (http.HTTPStatus.NOT_FOUND, [], b'') if HOW == '404' and connections <= 2 else None

    def data_received(self, data):
        if self.open and HOW.isdigit() and HOW != '404' and connections <= 6:
            self.fail_connection(int(HOW))
        elif self.open and HOW == 'heartbeat' and connections == 1:
            for payload in (b'', b'1', b'1799100422'):
                self.transport.write(bytes([0x8A, len(payload)]) + payload)
            self.fail_connection(1011)
        elif not self.close_sent:
            super().data_received(data)

    def fail_connection(self, *arguments):
        super().fail_connection(*arguments)
        if HOW == 'reset' and not self.transport.is_closing():
            no_linger = struct.pack('ii', 1, 0)
            self.transport.get_extra_info('socket').setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, no_linger)
            self.transport.abort()


async def main():
    ended = asyncio.Event()

    async def take(connection):
        try:
            async for message in connection:
                if message not in seen:
                    print(message, flush=True)
                seen.add(message)
        except websockets.ConnectionClosed:
            pass
        if 'end' in seen:
            ended.set()

    options = {'create_protocol': Protocol, 'max_size': 1000, 'close_timeout': 1}
    async with websockets.serve(take, '127.0.0.1', 0, **options) as server:
        print(server.sockets[0].getsockname()[1], flush=True)
        await asyncio.wait_for(ended.wait(), 40)


asyncio.run(main())
