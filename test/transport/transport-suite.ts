import { afterEach, describe, expect, it } from 'vitest';
import { systemClock, type Channel, type NodeId, type Transport } from '../../src/entries/core.ts';
import { ChannelRecorder } from '../../src/tools/testing/conformance/channel-recorder.ts';

/** Hooks that create the transports under test. */
export interface TransportSetup {
  /** Opens a transport that can reach all others opened since the last `reset`, once `settle` resolved. */
  open(id: NodeId): Promise<Transport>;
  /** Resolves when all open transports are connected with each other. */
  settle(): Promise<void>;
  /** Closes all open transports. */
  reset(): Promise<void>;
}

/** Records a channel's messages and peer events. Waits time out after five seconds. */
export function watch(channel: Channel, onMessage?: (from: NodeId, message: unknown) => void): ChannelRecorder {
  return new ChannelRecorder(channel, { clock: systemClock, timeoutMs: 5000 }, onMessage);
}

/** Shared tests for this library's transports, beyond the general contract in `transportCases`. */
export function transportSuite(name: string, setup: TransportSetup): void {
  describe(`${name}: common transport behaviour`, () => {
    afterEach(() => setup.reset());

    const pair = async (): Promise<[Transport, Transport]> => {
      const transports: [Transport, Transport] = [await setup.open('a'), await setup.open('b')];
      await setup.settle();
      return transports;
    };

    it('counts messages for unknown channels and channels without a listener', async () => {
      const [a, b] = await pair();
      b.channel('silent');
      const atB = watch(b.channel('c'));
      a.channel('silent').send('b', 1);
      a.channel('unknown').send('b', 1);
      a.channel('c').send('b', 1);
      await atB.count(1);
      expect(b.status().refused).toEqual({ 'no-listener': 1, 'unknown-channel': 1 });
    });

    it('supports more than 255 channels used one after another', async () => {
      const [a, b] = await pair();
      const all = Array.from({ length: 600 }, (_, i) => `job-${i}`);
      for (const name of all) {
        const atB = watch(b.channel(name));
        const stopAtA = a.channel(name).listen({ message() {} });
        a.channel(name).send('b', name);
        await atB.count(1);
        expect(atB.contents).toEqual([name]);
        atB.stop();
        stopAtA();
      }
    });

    it('carries many channels at once, each to its own listener', async () => {
      const [a, b] = await pair();
      const all = Array.from({ length: 600 }, (_, i) => `job-${i}`);
      const watches = all.map((name) => watch(b.channel(name)));
      for (const round of [1, 2]) {
        for (const [i, name] of all.entries()) {
          a.channel(name).send('b', `${name} ${round}`);
          if (i % 50 === 49) await watches[i]!.count(round); // throttled, so that the socket buffer does not overflow
        }
      }
      expect(watches.map(({ contents }) => contents)).toEqual(all.map((name) => [`${name} 1`, `${name} 2`]));
    });

    it('allows only one listener per channel name, even on an evicted channel object', async () => {
      const [a] = await pair();
      const first = a.channel('c');
      for (let i = 0; i < 1000; i++) a.channel(`c${i}`);
      const second = a.channel('c');
      const stop = first.listen({ message() {} });
      expect(() => second.listen({ message() {} })).toThrow(expect.objectContaining({ code: 'channel-in-use' }));
      stop();
      second.listen({ message() {} });
      stop(); // a stale stop must not remove the new listener
      expect(() => first.listen({ message() {} })).toThrow(expect.objectContaining({ code: 'channel-in-use' }));
    });

    it('keeps delivering after a listener throws', async () => {
      const [a, b] = await pair();
      const errors: unknown[] = [];
      const others = process.listeners('uncaughtException');
      process.removeAllListeners('uncaughtException');
      process.on('uncaughtException', (error) => errors.push(error));
      try {
        const atB = watch(b.channel('c'), (_, message) => {
          if (message === 1) throw new Error('mistake of the listener');
        });
        for (const message of [1, 2, 3]) a.channel('c').send('b', message);
        await atB.count(3);
        await new Promise((resolve) => setImmediate(resolve));
      } finally {
        process.removeAllListeners('uncaughtException');
        for (const listener of others) process.on('uncaughtException', listener);
      }
      expect(errors).toEqual([new Error('mistake of the listener')]);
    });

    it('refuses to send to its own id', async () => {
      const [a] = await pair();
      expect(a.channel('c').send('a', 1)).toBe(false);
    });

    it('rejects invalid channel names and node ids', async () => {
      const [a] = await pair();
      expect(() => a.channel('')).toThrow('1 to 64 printable ASCII characters');
      expect(() => a.channel('x'.repeat(65))).toThrow('1 to 64 printable ASCII characters');
      expect(() => a.setAddress('with space', null)).toThrow('id is "with space"');
    });
  });
}
