import { describe } from 'vitest';
import { testTable } from './driver.ts';
import { QUICK_TABLES } from './tables.ts';

describe.each(Object.entries(QUICK_TABLES))('%s', (_, table) => testTable(table));
