"""tls_peer.py CASE [OPTIONS]: a client or a server with Python's ssl module. A server prints its port first."""

import argparse
import asyncio
import http.client
import socket
import ssl
import sys
import warnings

import websockets

parser = argparse.ArgumentParser()
parser.add_argument('case')
parser.add_argument('--port', type=int, default=0)
parser.add_argument('--trust', help='the authority of the peer')
parser.add_argument('--own', nargs=2, help='the certificate and the key')
parser.add_argument('--version', help='the only version, such as TLSv1_2')
parser.add_argument('--no-tickets', action='store_true')
parser.add_argument('--token')
options = parser.parse_args()
HEADERS = {'Authorization': f'Bearer {options.token}'} if options.token else {}
sys.stdout.reconfigure(line_buffering=True)
warnings.simplefilter('ignore', DeprecationWarning)


def context(protocol):
    made = ssl.SSLContext(protocol)
    made.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
    if options.trust:
        made.load_verify_locations(options.trust)
        made.verify_mode = ssl.CERT_REQUIRED
    if options.own:
        made.load_cert_chain(*options.own)
    if options.version:
        made.set_ciphers('DEFAULT:@SECLEVEL=0')
        made.minimum_version = made.maximum_version = ssl.TLSVersion[options.version]
    if options.no_tickets:
        made.num_tickets = 0
    return made


def connect():
    plain = socket.create_connection(('127.0.0.1', options.port))
    return context(ssl.PROTOCOL_TLS_CLIENT).wrap_socket(plain, server_hostname='localhost', suppress_ragged_eofs=False)


def receive_lines():
    """Prints the host name that the client asks for, the version, the lines, and whether TLS ended properly."""
    tls = context(ssl.PROTOCOL_TLS_SERVER)
    tls.sni_callback = lambda _socket, name, _context: print(name)
    with socket.create_server(('127.0.0.1', 0)) as server:
        print(server.getsockname()[1])
        with tls.wrap_socket(server.accept()[0], server_side=True, suppress_ragged_eofs=False) as client:
            print(client.version())
            for line in client.makefile():
                print(line, end='')
            print('ended')


def name_protocol():
    """Prints the protocol that the client and this server have agreed on."""
    tls = context(ssl.PROTOCOL_TLS_SERVER)
    tls.set_alpn_protocols(['h2', 'x-amzn-mqtt-ca'])
    with socket.create_server(('127.0.0.1', 0)) as server:
        print(server.getsockname()[1])
        with tls.wrap_socket(server.accept()[0], server_side=True) as client:
            print(client.selected_alpn_protocol())


def resume():
    """Connects twice. Prints whether the server has sent a ticket, and whether it has resumed the session."""
    tls, session = context(ssl.PROTOCOL_TLS_CLIENT), None
    for _ in range(2):
        with tls.wrap_socket(socket.create_connection(('127.0.0.1', options.port)), server_hostname='localhost', session=session) as server:
            server.sendall(b'POST / HTTP/1.1\r\nContent-Length: 0\r\n\r\n')
            server.recv(1000)
            session = server.session
            print(session.has_ticket, server.session_reused)


def send_lines():
    """Sends three lines and half of one, and closes the connection without reading."""
    try:
        with connect() as server:
            print(server.version())
            server.sendall(b'one\n' + b'x' * 500_000 + b'\nthree\nhalf')
    except ssl.SSLError as error:
        print(error.reason)


def send_and_stay():
    """Sends each of 100 lines in a separate record, and waits until the server ends TLS."""
    with connect() as server:
        for x in range(100):
            server.sendall(b'%d\n' % x)
        print('sent')
        print('ended' if server.recv(1) == b'' else 'data')


def post():
    """Sends two requests over one connection."""
    server = http.client.HTTPSConnection('127.0.0.1', options.port, context=context(ssl.PROTOCOL_TLS_CLIENT))
    for body in ('small', 'x' * 500_000):
        server.request('POST', '/', body, HEADERS)
        answer = server.getresponse()
        answer.read()
        print(answer.status)


async def send_message():
    """Sends one message, and waits until the server closes the connection."""
    uri = f'wss://127.0.0.1:{options.port}/'
    try:
        async with websockets.connect(uri, ssl=context(ssl.PROTOCOL_TLS_CLIENT), extra_headers=HEADERS) as server:
            await server.send('here')
            await server.wait_closed()
            print(server.close_code)
    except websockets.InvalidStatusCode as error:
        print(error.status_code, error.headers['WWW-Authenticate'])


async def serve_websocket(take):
    async with websockets.serve(take, '127.0.0.1', 0, ssl=context(ssl.PROTOCOL_TLS_SERVER)) as server:
        print(server.sockets[0].getsockname()[1])
        await served.wait()


async def receive_messages():
    async def take(client):
        print(client.request_headers['Authorization'])
        async for message in client:
            print(message)
        print('closed with', client.close_code)
        served.set()
    await serve_websocket(take)


async def repeat_secrets():
    """Closes the connection with a reason that quotes the request."""
    async def take(client):
        await client.close(1008, f'{client.request_headers["Authorization"]} for {client.path}')
        served.set()
    await serve_websocket(take)


served = asyncio.Event()
if asyncio.iscoroutine(result := globals()[options.case]()):
    asyncio.run(result)
