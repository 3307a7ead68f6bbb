/** Whether this run leaves repetitions inside a test to `tests/run --all`. */
export const IS_QUICK_TIER = process.env.SCAIDRIVE_TEST_TIER === 'quick';
