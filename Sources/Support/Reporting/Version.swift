/// The version that `lbd --version` prints.
package let version = "0.8.0"
