/**
 * Seeds that have failed a test, with what they showed. That test runs them every time.
 *
 * A seed draws other steps once its generator changes, so a fault also needs a direct test.
 */
export const FAILED_SEEDS = {
  'all-views': [
    13, // a segment goes before the ends of its streams are saved
    73, // a segment goes before the positions are read
    10_054, // the library adds a queue to a topic that a broker has
  ],
  'power-loss': [
    310, // the keys of a message span two index files
    216_200_944, // the link of an index entry is in a lost sector
  ],
  'power-loss-export': [
    204_801_991, // the files of a deleted topic are still there
  ],
  'random-replication': [
    615_910_135, // only one side has its next segment
  ],
  'stream-model': [
    9, // the model expected too much after a power loss
    1015, // a trim fails before the ends are saved
    1099, // retention passes the deletion of a topic
    5463, // a save meets a corrupt unit
  ],
}
