import { Duplex } from 'node:stream';

/** A fake client socket for an HTTP server. The test feeds it bytes, and it records the server's output. */
export class FakeHttpSocket extends Duplex {
  readonly remoteAddress = '192.0.2.1';
  readonly localAddress = '192.0.2.2';
  readonly remotePort: number;
  /** Everything the server wrote, decoded as ISO 8859-1. */
  written = '';

  /** @param remotePort - distinguishes this socket from others */
  constructor(remotePort: number) {
    super({ emitClose: true });
    this.remotePort = remotePort;
    this.on('error', () => {});
  }

  /** Delivers bytes synchronously, so that an exception in a handler propagates to the caller. */
  feed(bytes: Uint8Array): void {
    if (!this.destroyed) this.emit('data', Buffer.from(bytes));
  }

  /** Destroys the socket, and resolves once `close` has been emitted. */
  async hangUp(): Promise<void> {
    const closed = this.closed ? null : new Promise((resolve) => this.once('close', resolve));
    this.destroy();
    await closed;
  }

  destroySoon(): void {
    if (this.writable) this.end(() => this.destroy());
    else this.destroy();
  }

  setKeepAlive(): this {
    return this;
  }

  setNoDelay(): this {
    return this;
  }

  setTimeout(): this {
    return this;
  }

  override _read(): void {
    // data arrives through `feed`
  }

  override _write(chunk: Buffer, _encoding: string, written: () => void): void {
    this.written += chunk.toString('latin1');
    written();
  }
}
