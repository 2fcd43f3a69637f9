import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { BodyReader, BodyWriter } from '../../../src/traffic/rpc/http/bodies.js';
import { LineReader, LineWriter } from '../../../src/traffic/rpc/http/lines.js';

async function linesOf(pieces: string[], cancel = (): void => {}): Promise<unknown[]> {
  const start = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
    for (const piece of pieces) controller.enqueue(new TextEncoder().encode(piece));
    controller.close();
  };
  const values: unknown[] = [];
  for await (const value of new LineReader(new ReadableStream({ start, cancel }), 3)) values.push(value);
  return values;
}

describe('lines', () => {
  it('may be split, blank, at the limit, and without a last line break', async () => {
    expect(await linesOf(['1', '2', '3\n\r\n456\n\n7\n8', '9'])).toEqual([123, 456, 7, 89]);
  });

  it.each(['1234\n', '12|34\n', '1|2|3|4'])('past the limit cancel the body: %j', async (text) => {
    const cancel = vi.fn();
    await expect(linesOf([...text.split('|'), '\n'], cancel)).rejects.toMatchObject({ code: 'too-large' });
    expect(cancel).toHaveBeenCalledOnce();
  });

  it('are written up to the limit, also those that are falsy', async () => {
    const writer = new LineWriter(new VirtualClock(), () => {});
    for (const value of [123, 0, '']) await writer.write(value, 3);
    await expect(writer.write(1234, 3)).rejects.toMatchObject({ code: 'too-large' });
    writer.end(false);
    expect(await new Response(writer.body).text()).toBe('123\n0\n""\nfalse\n');
  });
});

describe('a body', () => {
  it.each(['read', 'cancel'] as const)('holds its writer back until its reader calls %s', async (action) => {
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

  it('gathers no fillers while nobody reads', async () => {
    const clock = new VirtualClock();
    const writer = new LineWriter(clock, () => {});
    for (let i = 0; i < 3; i++) {
      writer.touch();
      await clock.run(0);
    }
    writer.end();
    expect(await new Response(writer.body).text()).toBe('\n');
  });

  it('that fails gives a waiting reader the first reason, and no end', async () => {
    const reader = new BodyReader(new ReadableStream());
    const read = reader.read();
    for (const text of ['first', 'second']) reader.fail(new Error(text));
    await expect(read).rejects.toThrow('first');
  });
});
