import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { PIECE_BYTES, type Contender } from './contender.js';

/** A plain socket: the client sends the number of chunks to stream. */
export const socket: Contender = {
  async serve() {
    const piece = new Uint8Array(PIECE_BYTES);
    const server = createServer((connection) => {
      connection.on('data', (asked) => {
        let left = asked.readUInt32BE();
        const write = (): void => {
          while (left > 0) {
            left--;
            if (!connection.write(piece)) return void connection.once('drain', write);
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
      read(pieces) {
        left = pieces * PIECE_BYTES;
        const asked = Buffer.alloc(4);
        asked.writeUInt32BE(pieces);
        connection.write(asked);
        return new Promise((resolve) => (done = resolve));
      },
    };
  },
};
