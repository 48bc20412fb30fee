/// The version that `lbd --version` prints.
package let version = "0.4.0"
