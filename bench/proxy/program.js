// `node program.js KIND SERVER` starts a server or proxy, and sends its port to the parent. Written in plain JavaScript
// so that type stripping does not add to its memory.
import { Agent, createServer, request } from 'node:http';
import { connect, createServer as createTcpServer } from 'node:net';

const [kind = '', server = ''] = process.argv.slice(2);

/** A typical small API response, which every proxy forwards. */
const BODY = '{"id":1,"name":"a small answer"}';
const HEAD = `HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nDate: Thu, 01 Jan 2026 00:00:00 GMT\r\nContent-Length: ${BODY.length}`;
const ANSWER = Buffer.from(`${HEAD}\r\n\r\n${BODY}`);

/** @type {Record<string, () => import('node:net').Server | Promise<import('node:net').Server>>} */
const kinds = {
  /** A minimal upstream, to leave CPU time for the proxies. */
  server: () =>
    createTcpServer({ noDelay: true }, (socket) => {
      socket.on('error', () => {});
      socket.on('data', () => socket.write(ANSWER)); // assumes one whole request per chunk
    }),
  /** Not a proxy: measures the overhead of `node:http` itself. */
  'node:http': () =>
    createServer((request, response) => {
      response.writeHead(200, { 'Content-Type': 'application/json', 'Content-Length': BODY.length }).end(BODY);
    }),
  /** The minimal proxy on the `node:http` client: copies headers and short bodies without validation. */
  copying: () => {
    const { hostname: host, port } = new URL(server);
    const agent = new Agent({ keepAlive: true });
    return createServer(({ method, url: path, rawHeaders: headers }, response) => {
      request({ agent, host, port, method, path, headers }, (answer) => {
        answer.on('data', (data) => response.writeHead(200, answer.rawHeaders).end(data.toString('latin1'), 'latin1'));
      }).end();
    });
  },
  quorate: async () => {
    const { reverseProxy } = await import('quorate/http/node');
    return createServer(reverseProxy({ servers: [server] }));
  },
  echo: () => createTcpServer({ noDelay: true }, (socket) => socket.on('error', () => {}).pipe(socket)),
  /** The minimal TCP proxy. */
  pipe: () => {
    const [host, port] = server.split(':');
    const options = { noDelay: true, allowHalfOpen: true };
    return createTcpServer(options, (client) =>
      client.pipe(connect({ host, port: Number(port), ...options })).pipe(client),
    );
  },
  tcpProxy: async () => {
    const { tcpProxy } = await import('quorate/balancer/node');
    return createTcpServer(tcpProxy({ servers: [server] }));
  },
  'http-proxy': async () => {
    const { default: httpProxy } = await import('http-proxy');
    // Without an agent, http-proxy opens a connection for each request.
    const proxy = httpProxy.createProxyServer({ target: server, xfwd: true, agent: new Agent({ keepAlive: true }) });
    return createServer((request, response) => proxy.web(request, response));
  },
  '@fastify/http-proxy': async () => {
    const { default: fastify } = await import('fastify');
    const { default: proxy } = await import('@fastify/http-proxy');
    const app = fastify();
    app.register(proxy, { upstream: server });
    await app.ready();
    return app.server;
  },
};

const started = await kinds[kind]();
started.listen(0, '127.0.0.1', () => process.send?.(started.address().port));
process.on('disconnect', () => process.exit(0));
