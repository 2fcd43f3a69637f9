import { Buffer } from 'node:buffer';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { reasonOf } from '../../../base/core/reason.js';
import type { Report } from '../../../base/core/report.js';
import { unavailableError } from '../../../io/client/errors.js';
import type { EngineTls } from '../../../io/client/tls.js';
import { CONNECTION_LOSS } from './errors.js';
import type { Address, ConnectionManager, Failure } from './load.js';

/** Options of the adapter for the ZooKeeper client package. */
export interface DriverOptions {
  readonly tls: EngineTls | null;
  /** Whether the session has a connection. */
  readonly isConnected: () => boolean;
  /** Called with the reason when a connection ends without a session. */
  readonly onRefused: (error: Error) => void;
  readonly onWrongServer: () => void;
  /** Called with errors that occur outside of calls. */
  readonly report: Report;
}

/** How long a server may take to open a session or to find it again, in milliseconds. */
const WELCOME_MS = 2000;

/** Longer answers are not of ZooKeeper: other protocols begin with letters. */
const MAX_ANSWER_BYTES = 0x1000_0000;

/** States of a {@link ConnectionManager}. */
const CONNECTING = 1;
const CONNECTED = 2;

const NO_SESSION =
  'the connection ended without a session; check that ZooKeeper has a leader, that maxClientCnxns is not reached, and whether this port needs tls';

/** Gives a client of the package what it lacks: TLS, a clean start of each connection, and errors in place of exceptions. */
export function adaptDriver(manager: ConnectionManager, options: DriverOptions): void {
  manager.connect = () => {
    manager.setState(CONNECTING);
    manager.findNextServer((address) => void (manager.state === CONNECTING && open(manager, address, options)));
  };
  // It would name all its watches in one request, which may be too large. Waiters look again after each new connection.
  manager.watcherManager.isEmpty = () => true;
  guardReading(manager, options);
}

function open(manager: ConnectionManager, address: Address, { tls, isConnected, onRefused }: DriverOptions): void {
  const socket = socketTo(address, tls);
  let why = NO_SESSION;
  manager.socket = socket;
  manager.pendingBuffer = null; // half of an answer on the connection before
  socket.setNoDelay();
  // A server that is just starting takes the connection and never answers.
  socket.setTimeout(WELCOME_MS, () => void (isConnected() || socket.destroy()));
  socket.on(tls === null ? 'connect' : 'secureConnect', () => manager.onSocketConnected());
  socket.on('data', (data: Buffer) => manager.onSocketData(data));
  socket.on('drain', () => manager.onPacketQueueReadable());
  socket.on('error', (error) => void (why = reasonOf(error)));
  socket.on('close', () => {
    if (manager.state !== CONNECTED) onRefused(new Error(`${address.host}:${address.port}: ${why}`));
    // They would go out on the next connection: after their calls have ended, and before the password.
    for (let unsent; (unsent = manager.packetQueue.shift()) !== undefined;) {
      unsent.callback(failure(CONNECTION_LOSS, 'the connection was lost'));
    }
    manager.onSocketClosed();
  });
}

function socketTo({ host, port }: Address, tls: EngineTls | null): Socket {
  const address = { host, port: Number(port) };
  if (tls === null) return connect(address);
  return connectTls({ ...address, ...(isIP(host) === 0 && { servername: host }), ...tls, rejectUnauthorized: true });
}

/** The package throws where no caller can catch it: at bytes that are not of ZooKeeper, and at errors that came after ZooKeeper 3.4. */
function guardReading(manager: ConnectionManager, { onWrongServer, report }: DriverOptions): void {
  const read = manager.onSocketData;
  manager.onSocketData = (data) => {
    const begins = manager.pendingBuffer === null && data.length >= 4;
    if (begins && data.readUInt32BE(0) > MAX_ANSWER_BYTES) return onWrongServer();
    const [asked] = manager.pendingQueue;
    try {
      read.call(manager, data);
    } catch (cause) {
      const code = /^Unknown code: (-?\d+)$/.exec((cause as Error).message)?.[1];
      if (code !== undefined && asked !== undefined) {
        asked.callback(failure(Number(code), `error ${code}`));
        if (manager.pendingBuffer !== null) manager.onSocketData(Buffer.alloc(0));
        return;
      }
      manager.socket?.destroy();
      report(unavailableError('ZooKeeper', `the driver could not process an answer: ${reasonOf(cause)}`, { cause }));
    }
  };
}

function failure(code: number, message: string): Failure {
  return Object.assign(new Error(message), { code, getCode: () => code });
}
