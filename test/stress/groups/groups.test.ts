import { groupSuite } from './scenarios.ts';

groupSuite([{ handlerMs: 100, consumers: 2 }], ['hangs']);
