// The package exports only what its users need, so a test finds any other module by its path.
const { dirname, join } = require("node:path");

module.exports = (name) => join(dirname(require.resolve("lookback-dynamodb")), `${name}.js`);
