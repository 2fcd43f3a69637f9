import { Worker } from 'node:worker_threads';
import { expect, it, onTestFinished } from 'vitest';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import { openPortTransport } from '../../../src/entries/transport/worker.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';

const program = bundledForTests(['test/stress/heartbeats/beating-thread.ts']);

it.each([false, true, 7])('a replaced worker thread is reported as restarted (nonce: %s)', async (nonce) => {
  await using transport = openPortTransport({ id: 'pool', cluster: 'test', ports: {} });
  await using monitor = new Heartbeats({
    transport,
    gpid: '127.0.0.1:0:1:1',
    watchAll: true,
    suspectOnDisconnect: false,
  });
  for (const event of ['trusted', 'restarted'] as const) {
    const reported = new Promise<unknown>((resolve) => void monitor.once(event, resolve));
    const thread = new Worker(program('beating-thread'), { workerData: nonce, execArgv: [] });
    onTestFinished(async () => void (await thread.terminate()));
    transport.connect('thread', thread);
    expect(await reported).toMatchObject({ peer: 'thread' });
    await thread.terminate();
  }
});
