import { expect, it } from 'vitest';
import { hashKey32 } from 'quorate/hashing';
import { hashSequence } from '../../src/hashing/hash-sequence.ts';
import { budget } from '../support/budget.ts';

const COUNT = budget(1002, 10_002);

it.each(['', 'a', 'ab', 'abc', 'abcd', 'abcde#', '10.0.0.1:7000#', '日本#', 'x'.repeat(5000)])(
  'hashSequence matches hashKey32 for the prefix %j followed by each number',
  (text) => {
    expect([...hashSequence(text, COUNT)]).toEqual(
      Array.from({ length: COUNT }, (_, number) => hashKey32(`${text}${number}`)),
    );
  },
);
