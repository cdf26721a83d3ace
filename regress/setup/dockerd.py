"""Answers the requests of --docker as Docker does. regress/engines has the real one.

The networks are the files in /run/networks. Creating one fails unless the driver listens.
"""
import glob
import http.server
import json
import os
import socketserver

from machines import read, write


class Api(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body):
        self.wfile.write(f'HTTP/1.0 {status} -\r\n\r\n{json.dumps(body)}'.encode())

    def do_GET(self):
        files = glob.glob('/run/networks/*') if self.path == '/networks' else []
        self.answer(200, [json.loads(read(path)) for path in files])

    def do_POST(self):
        network = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        path = f'/run/networks/{network["Name"]}'
        if os.path.exists(path):
            self.answer(409, {'message': 'network already exists'})
        elif not os.path.exists(f'/run/docker/plugins/{network["Driver"]}.sock'):
            self.answer(404, {'message': 'plugin not found'})
        else:
            write(path, json.dumps(network))
            self.answer(201, {'Id': 64 * 'a'})


os.makedirs('/run/networks')
write('/run/networks/bridge', json.dumps({'Name': 'bridge', 'Options': {'com.docker.network.bridge.name': 'docker0'}}))
server = socketserver.UnixStreamServer('/run/docker.sock', Api)
write('/run/docker.pid', str(os.getpid()))
server.serve_forever()
