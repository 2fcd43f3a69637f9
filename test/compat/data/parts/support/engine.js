// Combines the fixtures of several services in one engine, so that its server starts only once.

/**
 * @param start - starts an empty engine, which has `dump(folder)` and `load(folder)`
 * @param subjects - by name: `[open, make, check]`. The last two get what `open` returns for the engine.
 */
export function storedIn(start, subjects) {
  return {
    async make(folder) {
      const engine = await start();
      const expected = {};
      for (const [name, [open, make]] of Object.entries(subjects)) expected[name] = await make(await open(engine));
      await engine.dump(folder);
      return expected;
    },
    async check(folder, expected) {
      const engine = await start();
      await engine.load(folder);
      for (const name of Object.keys(expected)) {
        const [open, , check] = subjects[name];
        await check(await open(engine), expected[name]);
      }
    },
  };
}
