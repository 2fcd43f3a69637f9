/** Reads a newline-delimited JSON body, one object at a time. */
export function linesOf(body: ReadableStream<Uint8Array>): { next(): Promise<unknown> } {
  const reader = body.pipeThrough(new TextDecoderStream() as ReadableWritablePair<string, Uint8Array>).getReader();
  let text = '';
  return {
    async next() {
      while (!text.includes('\n')) text += (await reader.read()).value ?? '\n';
      const end = text.indexOf('\n');
      const line = text.slice(0, end);
      text = text.slice(end + 1);
      return JSON.parse(line) as unknown;
    },
  };
}
