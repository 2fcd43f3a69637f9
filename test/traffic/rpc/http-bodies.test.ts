import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { BodyWriter } from '../../../src/traffic/rpc/http/bodies.ts';
import { EMPTY_LINE, encodeLine, createLineReader, parseLine } from '../../../src/traffic/rpc/http/lines.ts';

async function linesOf(chunks: string[], cancel = (): void => {}): Promise<unknown[]> {
  const start = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
    for (const chunk of chunks) controller.enqueue(new TextEncoder().encode(chunk));
    controller.close();
  };
  const values: unknown[] = [];
  const lines = createLineReader(new ReadableStream({ start, cancel }), 3);
  for (let line; (line = await lines.next()) !== undefined;) values.push(parseLine(line));
  return values;
}

describe('NDJSON lines', () => {
  it('are parsed when split across chunks, blank, at the size limit or missing the final newline', async () => {
    expect(await linesOf(['1', '2', '3\n\r\n456\n\n7\n8', '9'])).toEqual([123, 456, 7, 89]);
  });

  it.each(['1234\n', '12|34\n', '1|2|3|4'])('cancel the body when they exceed the size limit: %j', async (text) => {
    const cancel = vi.fn();
    await expect(linesOf([...text.split('|'), '\n'], cancel)).rejects.toMatchObject({ code: 'too-large' });
    expect(cancel).toHaveBeenCalledOnce();
  });

  it('are written up to the size limit, including falsy values', () => {
    expect(() => encodeLine(1234, 3)).toThrow(expect.objectContaining({ code: 'too-large' }));
    const lines = [...[123, 0, ''].map((value) => encodeLine(value, 3)), encodeLine(false)];
    expect(Buffer.concat(lines).toString()).toBe('123\n0\n""\nfalse\n');
  });
});

describe('a streamed body', () => {
  it.each(['read', 'cancel'] as const)('blocks its writer until its reader calls %s()', async (action) => {
    const clock = new VirtualClock();
    const writer = new BodyWriter(clock, () => {});
    const written = vi.fn();
    await writer.write(new Uint8Array(1 << 16));
    void writer.write(new Uint8Array(1 << 16)).then(written);
    await clock.run(0);
    expect(written).not.toHaveBeenCalled();
    await writer.body.getReader()[action]();
    await clock.run(0);
    expect(written).toHaveBeenCalled();
  });

  it('does not accumulate keep-alive lines while it is unread', async () => {
    const clock = new VirtualClock();
    const writer = new BodyWriter(clock, () => {});
    for (let i = 0; i < 3; i++) {
      writer.keepAlive(EMPTY_LINE);
      await clock.run(0);
    }
    writer.end();
    expect(await new Response(writer.body).text()).toBe('\n');
  });

  it('rejects a pending read with the first failure reason', async () => {
    const reader = createLineReader(new ReadableStream(), 3);
    const read = reader.next();
    for (const text of ['first', 'second']) reader.fail(new Error(text));
    await expect(read).rejects.toThrow('first');
  });
});
