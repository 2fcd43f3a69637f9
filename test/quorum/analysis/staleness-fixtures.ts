import { budget } from '../../support/budget.ts';

export const oneOfThree = { members: 3, read: 1, write: 1, trials: budget(50_000, 200_000) };
