import { parseEnv } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseDotenv } from '../../../../src/services/config/node/dotenv.ts';
import { budget } from '../../../support/budget.ts';

const read = (text: string): Record<string, string> =>
  Object.fromEntries(parseDotenv(text).map(({ name, text }) => [name, text]));

describe('parseDotenv', () => {
  it.each([
    ['A=x#y', 'x'],
    ['A="a\\nb"', 'a\nb'],
    ["A='a\\nb'", 'a\\nb'],
    ['A="a\\tb"', 'a\\tb'],
    ['A=$B ${B}', '$B ${B}'],
    ['export A=x', 'x'],
    ['A = x y ', 'x y'],
    ['A="#x" # y', '#x'],
    ['A="x\ny"', 'x\ny'],
    ['A=', ''],
  ])('parses %j as %j, like Node.js', (text, value) => {
    expect(read(text)).toEqual({ A: value });
    expect(parseEnv(text)).toEqual({ A: value });
  });

  it.each([
    ['A="a\\"b"', 'a string contains \\"'],
    ['A: b', 'a line is not of the form NAME=value'],
    ['A="b', 'a string lacks its closing "'],
    ['A="b"c', 'unexpected text after the closing "'],
  ])('rejects %j, on which dotenv parsers disagree', (text, message) => {
    expect(() => read(`B=1\n${text}\nC=1`)).toThrow(message);
  });

  it('reports the line number of each variable', () => {
    const lines = Array.from(parseDotenv('\n# a\nA="x\ny"\n\nB=1 # b\nC=2'), ({ name, line }) => [name, line]);
    expect(lines).toEqual([
      ['A', 3],
      ['B', 6],
      ['C', 7],
    ]);
  });

  it('either rejects random input or parses it like Node.js', async () => {
    const part = fc.constantFrom('A', 'B', '=', ' ', '"', "'", '#', '\n', '\\n', 'x', 'export ', '$');
    await fc.assert(
      fc.property(fc.array(part, { maxLength: 12 }), (parts) => {
        const text = `A=${parts.join('')}\nB=1`;
        fc.pre(!/^A= +\n/.test(text)); // from version 22 on, Node.js takes the next line as the value
        let variables: Record<string, string>;
        try {
          variables = read(text);
        } catch {
          return;
        }
        expect(variables['A']).toBe(parseEnv(text)['A']); // Node.js may treat a newline as part of the next name
      }),
      { numRuns: budget(500, 2000) },
    );
  });
});
