import { spawnSync } from 'node:child_process';

const ENV = '/usr/bin/env';
const SHELL_NAME = /^[a-z_]\w*$/i;

/** Whether `env` knows `-S`, as that of GNU does. */
let canSplit: boolean | undefined;

/**
 * What a shell must run so that a program gets all its variables. Some shells, such as dash, drop those with names like `db.url`. They pass the
 * shell under other names, and `env` gives them their own again. Values stay out of the arguments, which all users can read.
 */
export function throughShell(
  program: string,
  env: NodeJS.ProcessEnv,
): { readonly command: readonly string[]; readonly env: NodeJS.ProcessEnv } {
  const names = Object.keys(env).filter((name) => /^[^=]+$/.test(name) && !SHELL_NAME.test(name));
  if (names.length === 0 || !(canSplit ||= spawnSync(ENV, ['-S', '/bin/sh -c :']).status === 0))
    return { command: [program], env };
  const carrier = (i: number): string => `QUORATE_VARIABLE_${i}`;
  const words = [
    ...names.map((_, i) => `-u ${carrier(i)}`),
    '--',
    ...names.map((name, i) => `'${name.replace(/['\\]/g, '\\$&')}'=\${${carrier(i)}}`),
  ];
  // `env` would take a path with = for one more variable.
  const start = program.includes('=') ? ['/usr/bin/nice', '-n', '0', program] : [program];
  return {
    command: [ENV, '-S', words.join(' '), ...start],
    env: { ...env, ...Object.fromEntries(names.map((name, i) => [carrier(i), env[name]])) },
  };
}
