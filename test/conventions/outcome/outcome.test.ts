import { describe } from 'vitest';
import { testTable } from './driver.js';
import { QUICK_TABLES } from './tables.js';

describe.each(Object.entries(QUICK_TABLES))('%s', (_, table) => testTable(table));
