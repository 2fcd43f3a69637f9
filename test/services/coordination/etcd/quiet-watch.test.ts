import { expect, it, onTestFinished } from 'vitest';
import { connectEtcd, type Fetch } from '../../../../src/entries/coordination/etcd.ts';
import { WatchRecorder } from '../../../../src/tools/testing/conformance/store-fixture.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

/**
 * Returns the start revisions of a watch's first four streams, on a mock whose revision rises by 100 with each stream.
 * The streams deliver no change.
 *
 * @param countAt - the number of watched keys at a revision
 */
async function startRevisions(countAt: (revision: number) => number, streamsBreak = false): Promise<number[]> {
  const time = new VirtualTime();
  const starts: number[] = [];
  const fetch: Fetch = async (url, { body, signal }) => {
    const request = JSON.parse(body as string) as { revision?: string; create_request?: { start_revision: string } };
    if (url.endsWith('/watch')) starts.push(Number(request.create_request!.start_revision));
    const header = { revision: `${100 * Math.max(starts.length, 1)}`, cluster_id: '1' };
    const line = `${JSON.stringify({ header, count: `${countAt(Number(request.revision ?? 0))}` })}\n`;
    if (!url.endsWith('/watch') || streamsBreak) return new Response(line);
    const start = (stream: ReadableStreamDefaultController): void => {
      stream.enqueue(new TextEncoder().encode(line));
      signal!.addEventListener('abort', () => stream.error(signal!.reason));
    };
    return new Response(new ReadableStream({ start }));
  };
  const store = await connectEtcd({ endpoints: 'a.invalid', fetch, clock: time.clock, callTimeoutMs: 600_000 });
  onTestFinished(() => store.close());
  const follower = new WatchRecorder(store.watch('quiet/'));
  await time.until(() => starts.length >= 4);
  expect(follower.events).toHaveLength(1);
  return starts.slice(0, 4);
}

it('a quiet watch resumes where its previous stream was opened, so that etcd rescans only one minute', async () => {
  expect(await startRevisions(() => 0)).toEqual([0, 100, 200, 300]);
});

it('a watch does not skip a change that its stream has failed to deliver', async () => {
  expect(await startRevisions((revision) => (revision > 250 ? 1 : 0))).toEqual([0, 100, 200, 200]);
});

it('a watch skips nothing after streams that broke before they could catch up', async () => {
  expect(await startRevisions(() => 0, true)).toEqual([0, 100, 100, 100]);
});
