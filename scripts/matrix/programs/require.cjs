/** Requires each entry point that is given as an argument. */
for (const name of process.argv.slice(2))
  if (Object.keys(module.require(name)).length === 0) throw new Error(`${name} exports nothing`);
