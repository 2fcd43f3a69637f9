import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, it } from 'vitest';
import { diagram } from '../../../examples/duelling-proposers/diagram.ts';
import { bundledForTests } from '../process/bundle.ts';

const program = bundledForTests(['examples/duelling-proposers/main.ts']);

it('the duelling-proposers example prints the output shown in its README', () => {
  const output = execFileSync(process.execPath, [program('main')], { encoding: 'utf8' });
  expect(output).toContain('coffee is chosen');
  expect(readFileSync(resolve('examples/duelling-proposers/README.md'), 'utf8')).toContain(
    `\`\`\`text\n${output}\`\`\`\n`,
  );
});

it('`diagram` draws a column for each node and a row for each event', () => {
  const lines = [
    { at: 0, from: 'x', to: 'z', text: 'there' },
    { at: 12.4, from: 'y', to: 'x', text: 'back' },
    { at: 13, from: 'y', to: 'y', text: 'done' },
  ];
  expect(diagram(['x', 'y', 'z'], lines).split('\n')).toEqual([
    '        x                             y                             z',
    '  0 ms  │── there ────────────────────┼────────────────────────────▶│',
    ' 12 ms  │◀──────────────────── back ──│                             │',
    ' 13 ms  │                             ● done                        │',
    '',
  ]);
});
