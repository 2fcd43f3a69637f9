import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openStreams } from '../../../src/entries/stream/node.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { quorate } from './in-process.ts';
import { quiet, exerciseStreamCommands, type StreamCliFixture } from './stream-command-cases.ts';

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'quorate-stream-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

async function embedded(directory = folder(), cluster = 'shop', at?: string): Promise<StreamCliFixture> {
  const a = at ?? `127.0.0.1:${(await freePorts(1))[0]}`;
  const streams = await openStreams({ id: 'a', members: { a }, directory, cluster, ...quiet });
  return [streams, `--member a=${a} --cluster ${cluster}`];
}

it('quorate stream inspects and controls embedded streams without creating any', async () => {
  await exerciseStreamCommands(await embedded());
});

it('a streams cluster restored from `cluster backup` keeps its records', async () => {
  const [root, address] = [folder(), `127.0.0.1:${(await freePorts(1))[0]}`];
  const [streams, flags] = await embedded(join(root, 'a'), 'shop', address);
  onTestFinished(() => streams.close());
  await streams.stream('orders').append({ data: 'kept' });
  const restore = `journal restore ${root}/backup ${root}/new --as-new-cluster new --member a=${address}`;
  for (const call of ['status', `backup ${root}/backup`])
    expect(await quorate(...`cluster ${call} --group streams ${flags}`.split(' '))).toMatchObject({ code: 0 });
  await streams.close();
  expect(await quorate(...restore.split(' '))).toMatchObject({ code: 0 });
  const [restored, other] = await embedded(join(root, 'new', 'a'), 'new', address);
  onTestFinished(() => restored.close());
  expect((await quorate(...`stream tail orders ${other}`.split(' '))).out).toMatch(/\t"kept"\n$/);
});
