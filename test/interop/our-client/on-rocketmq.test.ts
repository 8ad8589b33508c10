import { describeSide } from '../lane.ts'
import { testOurClient } from './all-subjects.ts'

describeSide('java', 'our client', () => testOurClient('java'))
