/** Imports each entry point given as an argument, and prints its number of exports or its error. */
/** @type {Record<string, number | string>} */
const found = {};
for (const name of process.argv.slice(2)) {
  try {
    found[name] = Object.keys(/** @type {object} */ (await import(name))).length;
  } catch (error) {
    found[name] = String(error);
  }
}
process.stdout.write(`${JSON.stringify(found)}\n`);
