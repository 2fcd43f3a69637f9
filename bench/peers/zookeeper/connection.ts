import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { parseAddress } from 'quorate/core';
import type { Connection } from '../../cluster/client.ts';

/*
 * A minimal ZooKeeper client that supports only puts. It shares the cores with the servers, so it must be cheap: it
 * pipelines requests, and sends all requests of an event loop turn in one write.
 */

const OPERATION = { create: 1, setData: 5, close: -11 };
const NO_NODE = -101;
const ANY_VERSION = -1;
const SESSION_MS = 30_000;

/** Numbers are 32-bit integers. Strings (ASCII only) and byte arrays are length-prefixed. */
type Field = number | string | Uint8Array;

/** A single ACL entry that grants all permissions to everyone. */
const OPEN_ACL = [1, 31, 'world', 'anyone'];
const PERSISTENT = 0;

/** Opens a session. A put sets the data of a node, and creates the node if there is none. */
export async function connectZooKeeper(address: string): Promise<Connection> {
  const socket = connect({ ...parseAddress('address', address), noDelay: true });
  await once(socket, 'connect');
  const pipeline = new Pipeline(socket);
  const zero64 = [0, 0];
  // Version, last zxid, timeout, session, password.
  await pipeline.send([0, ...zero64, SESSION_MS, ...zero64, new Uint8Array(16)]);
  let xid = 0;
  return {
    async put(key, value) {
      const path = `/${key.replaceAll('/', '-')}`;
      let code = await pipeline.send([++xid, OPERATION.setData, path, value, ANY_VERSION]);
      if (code === NO_NODE) code = await pipeline.send([++xid, OPERATION.create, path, value, ...OPEN_ACL, PERSISTENT]);
      if (code !== 0) throw new Error(`ZooKeeper answered the put of ${path} with the error ${code}`);
    },
    async close() {
      await pipeline.send([++xid, OPERATION.close]);
      socket.destroy();
    },
  };
}

/** The offset of the error code in a response, after the length, xid and zxid. */
const CODE_OFFSET = 16;

/** Matches responses to requests by order: a server answers a session's requests in sequence. */
class Pipeline {
  readonly #socket: Socket;
  readonly #waiting: { resolve(code: number): void; reject(error: Error): void }[] = [];
  #unread: Buffer = Buffer.alloc(0);

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (bytes: Buffer) => this.#read(bytes));
    socket.on('error', () => {}); // `close` follows
    socket.on('close', () => this.#waiting.splice(0).forEach((request) => request.reject(closedError())));
  }

  /** Resolves with the error code of the answer. */
  send(fields: readonly Field[]): Promise<number> {
    const socket = this.#socket;
    if (socket.destroyed) return Promise.reject(closedError());
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    socket.write(encodeFrame(fields));
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  #read(chunk: Buffer): void {
    const bytes = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
    let offset = 0;
    while (offset + 4 <= bytes.length) {
      const end = offset + 4 + bytes.readInt32BE(offset);
      if (end > bytes.length) break;
      this.#waiting.shift()!.resolve(bytes.readInt32BE(offset + CODE_OFFSET));
      offset = end;
    }
    this.#unread = bytes.subarray(offset);
  }
}

function closedError(): Error {
  return new Error('ZooKeeper has closed the connection');
}

function encodeFrame(fields: readonly Field[]): Buffer {
  const length = fields.reduce<number>((sum, field) => sum + 4 + (typeof field === 'number' ? 0 : field.length), 0);
  const frame = Buffer.allocUnsafe(4 + length);
  let offset = frame.writeInt32BE(length);
  for (const field of fields) {
    offset = frame.writeInt32BE(typeof field === 'number' ? field : field.length, offset);
    if (typeof field === 'number') continue;
    if (typeof field === 'string') frame.write(field, offset, 'latin1');
    else frame.set(field, offset);
    offset += field.length;
  }
  return frame;
}
