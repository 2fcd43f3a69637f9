/** Patches the connection handling of the `node-zookeeper-client` package. */
import { Buffer } from 'node:buffer';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { reasonOf } from '../../../core/reason.ts';
import type { Report } from '../../../core/report.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import type { EngineTls } from '../../../engines/client/tls.ts';
import { CONNECTION_LOSS } from './errors.ts';
import type { Address, ConnectionManager, Failure } from './load.ts';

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

/** How long a server may take to open or resume a session, in milliseconds. */
const HANDSHAKE_TIMEOUT_MS = 2000;

/** A larger length prefix means that the server is not ZooKeeper: text protocols start with letters. */
const MAX_ANSWER_BYTES = 0x1000_0000;

/** The state of a {@link ConnectionManager} while it connects. */
const CONNECTING = 1;
/** The state of a {@link ConnectionManager} that has a session. */
const CONNECTED = 2;

const NO_SESSION_MESSAGE =
  'the connection ended without a session; check that ZooKeeper has a leader, that maxClientCnxns is not reached, and whether this port needs tls';

/**
 * Patches the package's client to add TLS, reset state on each connection, and report errors instead of throwing them.
 */
export function adaptDriver(manager: ConnectionManager, options: DriverOptions): void {
  manager.connect = () => {
    manager.setState(CONNECTING);
    manager.findNextServer((address) => void (manager.state === CONNECTING && openSocket(manager, address, options)));
  };
  // The package would restore all watches in one request, which may be too large. Instead, waiters re-read after each
  // reconnect.
  manager.watcherManager.isEmpty = () => true;
  guardReading(manager, options);
}

function openSocket(
  manager: ConnectionManager,
  address: Address,
  { tls, isConnected, onRefused }: DriverOptions,
): void {
  const socket = createSocket(address, tls);
  let why = NO_SESSION_MESSAGE;
  manager.socket = socket;
  manager.pendingBuffer = null; // drop any partial response from the previous connection
  socket.setNoDelay();
  // A server that is still starting accepts the connection but never responds.
  socket.setTimeout(HANDSHAKE_TIMEOUT_MS, () => void (isConnected() || socket.destroy()));
  socket.on(tls === null ? 'connect' : 'secureConnect', () => manager.onSocketConnected());
  socket.on('data', (data: Buffer) => manager.onSocketData(data));
  socket.on('drain', () => manager.onPacketQueueReadable());
  socket.on('error', (error) => void (why = reasonOf(error)));
  socket.on('close', () => {
    if (manager.state !== CONNECTED) onRefused(new Error(`${address.host}:${address.port}: ${why}`));
    // Fail unsent requests. Otherwise they would go out on the next connection, after their calls have ended and before
    // authentication.
    for (let unsent; (unsent = manager.packetQueue.shift()) !== undefined;) {
      unsent.callback(failure(CONNECTION_LOSS, 'the connection was lost'));
    }
    manager.onSocketClosed();
  });
}

function createSocket({ host, port }: Address, tls: EngineTls | null): Socket {
  const address = { host, port: Number(port) };
  if (tls === null) return connect(address);
  return connectTls({ ...address, ...(isIP(host) === 0 && { servername: host }), ...tls, rejectUnauthorized: true });
}

/**
 * Catches exceptions that the package throws from its socket handler: on non-ZooKeeper data, and on error codes newer
 * than ZooKeeper 3.4.
 */
function guardReading(manager: ConnectionManager, { onWrongServer, report }: DriverOptions): void {
  const read = manager.onSocketData;
  manager.onSocketData = (data) => {
    const isFrameStart = manager.pendingBuffer === null && data.length >= 4;
    if (isFrameStart && data.readUInt32BE(0) > MAX_ANSWER_BYTES) return onWrongServer();
    const [request] = manager.pendingQueue;
    try {
      read.call(manager, data);
    } catch (cause) {
      const code = /^Unknown code: (-?\d+)$/.exec((cause as Error).message)?.[1];
      if (code !== undefined && request !== undefined) {
        request.callback(failure(Number(code), `error ${code}`));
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
