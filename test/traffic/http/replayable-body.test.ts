import { describe, expect, it, vi } from 'vitest';
import { ReplayableBody } from '../../../src/traffic/http/replayable-body.ts';

const MIB = 1024 * 1024;

async function prepared(source: Blob | ReadableStream, signal?: AbortSignal): Promise<ReplayableBody> {
  const request = new Request('http://api', { method: 'PUT', body: source, duplex: 'half' } as RequestInit);
  const body = new ReplayableBody(request, signal);
  await body.prepare();
  return body;
}

async function streamed(chunks: (string | Error)[], signal?: AbortSignal) {
  const cancel = vi.fn();
  function pull(controller: ReadableStreamDefaultController<Uint8Array>): void {
    const chunk = chunks.shift();
    if (chunk instanceof Error) throw chunk;
    if (chunk === undefined) controller.close();
    else controller.enqueue(Buffer.from(chunk));
  }
  const body = await prepared(new ReadableStream<Uint8Array>({ pull, cancel }, { highWaterMark: 0 }), signal);
  return { body, cancel, reader: (body.open() as ReadableStream).getReader() };
}

const textOf = (body: ReplayableBody) => new Response(body.open()).text();

describe('a streamed request body', () => {
  it('is read from its source only as far as an attempt has consumed it', async () => {
    const chunks = [...'abc'];
    await (await streamed(chunks)).reader.read();
    await new Promise((resolve) => setImmediate(resolve));
    expect(chunks).toEqual(['b', 'c']);
  });

  it('is delivered in full to concurrent attempts after an earlier attempt stopped halfway', async () => {
    const { body, reader } = await streamed([...'abc'], new AbortController().signal);
    await reader.read();
    await reader.cancel();
    await body.prepare();
    expect(await Promise.all([textOf(body), textOf(body)])).toEqual(['abc', 'abc']);
  });

  it('is cancelled with its attempt if the caller has aborted', async () => {
    const { cancel, reader } = await streamed(['a'], AbortSignal.abort());
    await reader.cancel('reason');
    expect(cancel.mock.calls).toEqual([['reason']]);
  });

  it.each([
    [MIB - 1, true],
    [MIB, false],
  ])('is cancelled with its attempt only if it is too large to replay (first chunk: %i bytes)', async (size, fits) => {
    const { body, cancel, reader } = await streamed(['x'.repeat(size), 'y']);
    await Promise.all([reader.read(), reader.read()]);
    await reader.cancel();
    expect([body.canReplay, cancel.mock.calls.length]).toEqual([fits, fits ? 0 : 1]);
  });

  it('cannot be replayed after its source fails', async () => {
    const error = new Error('broken');
    const { body } = await streamed(['a', error]);
    await expect(textOf(body)).rejects.toBe(error);
    expect(body.canReplay).toBe(false);
    expect(() => body.open()).toThrow(TypeError);
  });
});

describe('a request body of fixed length', () => {
  const blobOf = (mebibytes: number) => new Blob(Array<Blob>(mebibytes).fill(new Blob([new Uint8Array(MIB)])));

  it('is replayed as a blob even if it is above the limit for streams', async () => {
    const body = await prepared(blobOf(3));
    expect([(body.open() as Blob).size, body.canReplay]).toEqual([3 * MIB, true]);
  });

  it('is streamed once and in full if it is above 64 MiB', async () => {
    const body = await prepared(blobOf(66));
    let bytes = 0;
    const counter = new WritableStream<Uint8Array>({ write: (chunk) => void (bytes += chunk.length) });
    await (body.open() as ReadableStream<Uint8Array>).pipeTo(counter);
    expect([bytes, body.canReplay]).toEqual([66 * MIB, false]);
  });
});
