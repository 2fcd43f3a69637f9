import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';

/**
 * Clients such as that of Java offer HTTP/2 with each request (`Upgrade: h2c`), and `node:http` takes that for an upgrade. This gives the
 * connection back to its server, which reads the request again without the offer. Returns whether it has.
 *
 * @param first - what has arrived behind the head
 */
export function declineHttp2(request: IncomingMessage, socket: Duplex, first: Buffer): boolean {
  const { server } = socket as { readonly server?: Server | null };
  if (request.headers.upgrade?.toLowerCase() !== 'h2c' || !server) return false;
  const { method, url, httpVersion, rawHeaders } = request;
  let head = `${method} ${url} HTTP/${httpVersion}\r\n`;
  for (let i = 0; i < rawHeaders.length; i += 2)
    if (rawHeaders[i]!.toLowerCase() !== 'upgrade') head += `${rawHeaders[i]}: ${rawHeaders[i + 1]}\r\n`;
  socket.unshift(Buffer.concat([Buffer.from(`${head}\r\n`, 'latin1'), first]));
  server.emit(socket instanceof TLSSocket ? 'secureConnection' : 'connection', socket);
  return true;
}
