import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Pool } from 'undici';
import type { Contender } from './contender.ts';

/** `node:http`, and undici with 64 connections. */
export const http: Contender = {
  async serve() {
    const server = createServer((request, response) => {
      let text = '';
      request.setEncoding('utf8');
      request.on('data', (part: string) => (text += part));
      request.on('end', () => response.end(text));
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  },
  async connect(origin) {
    const pool = new Pool(origin, { connections: 64 });
    return { call: async (body) => (await pool.request({ method: 'POST', path: '/', body })).body.text() };
  },
};
