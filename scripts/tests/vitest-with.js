/** Runs vitest with the leading `NAME=value` arguments as environment variables. Windows shells lack that syntax. */
while (/^[A-Z_]+=/.test(process.argv[2] ?? '')) {
  const [name = '', value] = String(process.argv.splice(2, 1)).split('=');
  process.env[name] = value;
}

await import(new URL('../../node_modules/vitest/vitest.mjs', import.meta.url).href);
