import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import type { Contender } from './contender.ts';

/** The lower bound for a call: a plain TCP echo. Response bytes are counted but not parsed. */
export const echo: Contender = {
  async serve() {
    const server = createServer({ noDelay: true }, (socket) => socket.on('data', (bytes) => socket.write(bytes)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return String((server.address() as AddressInfo).port);
  },
  async connect(port) {
    const socket = connect({ port: Number(port), host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    const calls: { readonly end: number; readonly resolve: () => void }[] = [];
    let [sent, received] = [0, 0];
    socket.on('data', ({ length }) => {
      received += length;
      while (calls.length > 0 && calls[0]!.end <= received) calls.shift()!.resolve();
    });
    return {
      call(text) {
        socket.write(text);
        return new Promise<void>((resolve) => calls.push({ end: (sent += text.length), resolve }));
      },
    };
  },
};
