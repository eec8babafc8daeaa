/**
 * The settings for a shift that began at least two hours ago and lasts a whole day. The Line page
 * shows the current shift, so a change of shift during a test would hide the test's parts.
 */
export const unbrokenShift = {
  'stats.time_zone': 'UTC',
  'stats.shifts': `${new Date(Date.now() - 7200_000).toISOString().slice(11, 13)}:00`,
}
