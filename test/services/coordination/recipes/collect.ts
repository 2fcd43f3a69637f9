/** Consumes `values` in the background, into the returned array. */
export function collect<Value>(values: AsyncIterable<Value>): Value[] {
  const seen: Value[] = [];
  void (async () => {
    for await (const value of values) seen.push(value);
  })();
  return seen;
}
