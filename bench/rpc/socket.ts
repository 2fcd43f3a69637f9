import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { CHUNK_BYTES, type Contender } from './contender.ts';

/** A plain socket: the client sends the number of chunks to stream. */
export const socket: Contender = {
  async serve() {
    const chunk = new Uint8Array(CHUNK_BYTES);
    const server = createServer((connection) => {
      connection.on('data', (request: Buffer) => {
        let left = request.readUInt32BE();
        const write = (): void => {
          while (left > 0) {
            left--;
            if (!connection.write(chunk)) return void connection.once('drain', write);
          }
        };
        write();
      });
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return String((server.address() as AddressInfo).port);
  },
  async connect(port) {
    const connection = connect(Number(port), '127.0.0.1');
    await once(connection, 'connect');
    let left = 0;
    let done = (): void => {};
    connection.on('data', ({ length }) => {
      left -= length;
      if (left === 0) done();
    });
    return {
      read(chunks) {
        left = chunks * CHUNK_BYTES;
        const request = Buffer.alloc(4);
        request.writeUInt32BE(chunks);
        connection.write(request);
        return new Promise((resolve) => (done = resolve));
      },
    };
  },
};
