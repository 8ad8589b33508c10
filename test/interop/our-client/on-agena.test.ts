import { describeSide } from '../lane.ts'
import { testOurClient } from './all-subjects.ts'

describeSide('agena', 'our client', () => testOurClient('agena'))
