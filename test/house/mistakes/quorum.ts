import { majority } from 'quorate/quorum';
import { untyped, type Mistakes } from '../mistake.js';

export default {
  'the members of majority': [['a text for a list', () => majority(untyped('abc')), { refused: 'members' }]],
} satisfies Mistakes;
