import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { Server as TlsServer, type TLSSocket } from 'node:tls';
import type { Clock } from '../../../core/clock.ts';
import { onDeadline } from '../../../core/waiting/index.ts';

/** The start of the HTTP/2 connection preface. The method is reserved, so no HTTP/1 request starts with it. */
const PREFACE = 'PRI ';

/** How long a new connection may take to send its first bytes. */
export const FIRST_BYTES_MS = 30_000;

/** Diverts HTTP/2 connections from an HTTP/1 server, so that both protocols can share one port. */
export function shareWithHttp2(server: Server, clock: Clock, serveHttp2: (socket: Socket) => void): void {
  const event = server instanceof TlsServer ? 'secureConnection' : 'connection';
  const listeners = server.listeners(event) as ((socket: Socket) => void)[];
  const serveHttp1 = (socket: Socket): void => {
    for (const listener of listeners) listener.call(server, socket);
    socket.resume();
  };
  server.removeAllListeners(event).on(event, (socket: Socket) => {
    socket.on('error', () => {}); // the socket closes after an error anyway
    if ((socket as TLSSocket).alpnProtocol === 'h2') serveHttp2(socket);
    else detectProtocol(socket, clock, (isHttp2) => (isHttp2 ? serveHttp2 : serveHttp1)(socket));
  });
}

function detectProtocol(socket: Socket, clock: Clock, onDetected: (isHttp2: boolean) => void): void {
  const drop = (): void => void socket.destroy();
  const cancel = onDeadline(clock, FIRST_BYTES_MS, drop);
  const onReadable = (): void => {
    const bytes = socket.read() as Buffer | null;
    if (bytes === null) return;
    firstBytes = Buffer.concat([firstBytes, bytes]);
    if (firstBytes.length < PREFACE.length) return;
    cancel();
    socket.off('readable', onReadable).off('end', drop).off('close', cancel).pause();
    socket.unshift(firstBytes);
    onDetected(firstBytes.toString('latin1', 0, PREFACE.length) === PREFACE);
  };
  let firstBytes = Buffer.alloc(0);
  socket.on('readable', onReadable).on('end', drop).on('close', cancel);
}
